#!/bin/sh
# The body of `counterfoil demo`, which passes its own path as $1.
set -eu

program=$1
if ! command -v curl >/dev/null; then
	echo "counterfoil: the demo uses curl as its client; install curl and try again" >&2
	exit 1
fi
# The user's proxy and gateway play no part.
unset http_proxy HTTP_PROXY https_proxy HTTPS_PROXY all_proxy ALL_PROXY no_proxy NO_PROXY
unset COUNTERFOIL_KEY COUNTERFOIL_DATA COUNTERFOIL_RUN

directory=$(mktemp -d)
sandbox=
clean_up() {
	trap '' HUP INT PIPE TERM
	[ -z "$sandbox" ] || kill "$sandbox" 2>/dev/null || true
	"$program" stop --data "$directory/data" || true
	wait
	rm -rf "$directory"
}
trap clean_up EXIT
trap 'exit 1' HUP INT PIPE TERM

mkfifo "$directory/address"
"$program" sandbox --listen 127.0.0.1:0 >"$directory/address" &
sandbox=$!
read -r line <"$directory/address"
host=${line##*/}

control() { # METHOD PATH [BODY]
	curl -q -fsS -X "$1" "http://$host$2" -H 'Content-Type: application/json' ${3:+-d "$3"}
}

# The advice in a run's report concerns a store that is about to be deleted.
drop_advice() {
	while IFS= read -r line; do
		case $line in '  '*) line=${line%%. *} ;; esac
		printf '%s\n' "$line"
	done
}

# pay [WRAPPER...]: send one payment, and count the payments at the API.
pay() {
	control DELETE /effects >/dev/null
	control PUT /faults '{"fault": "delay=2500", "path": "/v1/payments"}' >/dev/null
	"$@" curl -q -fsS --max-time 2 --retry 5 --retry-max-time 20 -o "$directory/response" \
		"http://$host/v1/payments" -H 'Content-Type: application/json' \
		-d '{"amount": 4900, "currency": "EUR", "invoice_id": "INV-1"}' 2>&1 | drop_advice
	rm "$directory/response" 2>/dev/null # ends the demo if curl got none
	effects=$(control GET /effects)
	payments=${effects##*\"total\":}
	echo "Payments made: ${payments%%[!0-9]*}"
}

echo "curl pays invoice INV-1. The API responds too late, so curl retries."
echo
echo "The gateway's file declares the payment, with invoice_id as its business key:"
echo
tee "$directory/counterfoil.yaml" <<END | sed 's/^/  /'
version: 2
upstreams:
  default: {url: "http://$host"}
actions:
  payments:
    route: POST /v1/payments
    unique: {by: [invoice_id]}
END
echo
echo "Without the gateway:"
pay
export HOME="$directory" # where a run records that its file was named
set -- "$program" run --config "$directory/counterfoil.yaml" --data "$directory/data" --
"$@" true 2>/dev/null || true # creates the store, which the next run would announce
echo
echo "Under counterfoil run:"
pay "$@"
