#!/bin/sh
# Finds an ntfy message by its topic and title. The argument is the server's URL.
# ntfy forgets messages after its cache-duration, so an older write would be sent again.
set -eu
write=$(cat)
topic=$(printf %s "$write" | jq -r '.fields.topic | @uri')
messages=$(curl -fsS "$1/$topic/json?poll=1")
printf '%s\n' "$write" "$messages" | jq -s '
  .[0].fields.title as $title | .[1:] | map(select(.title == $title))
  | if length == 0 then {found: false}
    elif length == 1 then {found: true, response: .[0]}
    else error("several messages have this title") end'
