#!/bin/sh
# job.sh CLIENT JOB: makes two writes with that client, and prints their IDs. It remembers nothing.
set -eu
api=https://api.example.test

curl -fsS -o /dev/null "$api/progress/$2/before"
case $1 in
curl)
	for step in first second; do
		curl -fsS --json "{\"invoice_id\":\"$2/$step\",\"title\":\"$2/$step\"}" \
			"$api/payments"
	done
	;;
gh)
	for step in first second; do
		gh api "$api/repos/shop/app/issues" -f "title=$2/$step"
	done
	;;
*) node "$(dirname "$0")/job.mjs" "$1" "$2/first" "$2/second" ;;
esac
curl -fsS -o /dev/null "$api/progress/$2/after"
