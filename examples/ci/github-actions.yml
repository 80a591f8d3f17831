# Fault-injection tests in GitHub Actions: copy to .github/workflows/drill.yml.
#
# Put your scenarios in scenarios/ (see docs/guide/drill.md).
# To drill a program with its file instead, use:
#   counterfoil drill --strict --config counterfoil.yaml --reset ./reset.sh --report table --report junit=drill.xml --report html=drill.html -- ./agent
name: drill
on: [push, pull_request]

jobs:
  drill:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7

      - name: Get counterfoil
        uses: actions/checkout@v7
        with:
          repository: your-organisation/counterfoil # your copy of the repository
          path: counterfoil
      - name: Build it
        run: sudo apt-get update && make -C counterfoil build
      - run: echo "$PWD/counterfoil/build" >> "$GITHUB_PATH"

      - name: Start the service
        run: ./start-my-service & # omit if the scenarios set server.start

      - name: Drill
        run: counterfoil drill scenarios/*.yaml --report table --report junit=drill.xml --report html=drill.html

      - name: Upload the reports
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: drill
          path: |
            drill.xml
            drill.html
