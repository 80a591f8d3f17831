# The official MCP filesystem server behind the gateway. Every case that applies passes.
#
#   counterfoil drill examples/drill/mcp-wrapped.yaml
#
# The command writes the gateway's file, which adds each new text to a path once.
# Needs Node.js, and writes to ./counterfoil-drill-data.
name: edit a file over MCP, behind the gateway
mcp:
  command: |
    mkdir -p counterfoil-drill-data/files && cd counterfoil-drill-data/files || exit
    test -f notes.txt || echo END >notes.txt
    cat >../mcp.$$ <<EOF && mv ../mcp.$$ ../mcp.yaml
    version: 2
    mcp_servers: {files: {}}
    actions:
      edit: {tool: files/edit_file, unique: {by: [path, /edits/0/newText]}}
    EOF
    exec "${COUNTERFOIL:-counterfoil}" mcp --config ../mcp.yaml --name files --data ../mcp-gateway --wrap -- \
      npx -y @modelcontextprotocol/server-filesystem@2026.8.31 .
  tool: edit_file
  arguments:
    path: notes.txt
    edits: [{oldText: END, newText: "{marker}\nEND"}]
effects:
  command: grep -x {marker} counterfoil-drill-data/files/notes.txt | wc -l
server: {ready: {within: 2m}}
