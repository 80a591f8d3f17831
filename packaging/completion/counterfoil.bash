# Bash completion for counterfoil. Commands and options are read from `counterfoil help`.
# Installed as share/bash-completion/completions/counterfoil.

_counterfoil_reply() {
	mapfile -t -O "${#COMPREPLY[@]}" COMPREPLY < <(compgen "$@" -- "$current")
}

_counterfoil_paths() {
	compopt -o filenames 2>/dev/null
	_counterfoil_reply "$1"
}

# Sets help, commands and options (lines of "OPTION PLACEHOLDER") for the command in words.
_counterfoil_describe() {
	help=$("$program" help "${words[@]}" 2>/dev/null)
	commands=$(sed -nE '/^(Commands|Protect):/,$s/^  ([a-z]+ )?([a-z-]+)  .*/\2/p' \
		<<<"${help%%Options:*}")
	options=$(sed -nE -e 's/^  (-.), (--[a-z-]+)( [A-Z]+\b)?.*/\1\3\n\2\3/p' \
		-e 's/^  (--[a-z-]+)( [A-Z]+\b)?.*/\1\2/p' <<<"${help#*Options:}")
}

_counterfoil_value() {
	case $1 in
	*' FILE') _counterfoil_paths -f ;;
	*' DIR') _counterfoil_paths -d ;;
	'--case '* | '--skip '*)
		_counterfoil_reply -W "$("$program" drill cases 2>/dev/null | grep '^[a-z]')"
		;;
	'--profile '*)
		_counterfoil_reply -W "$("$program" config profiles 2>/dev/null | cut -d' ' -f1)"
		;;
	'--report '*) _counterfoil_reply -W "table tap junit json html" ;;
	'--role '*) _counterfoil_reply -W "agent approver operator auditor" ;;
	'--store '*) _counterfoil_reply -W sqlite ;;
	'--listen '* | '--admin '*) _counterfoil_reply -W "127.0.0.1:8080 127.0.0.1:8081" ;;
	'--state '*)
		_counterfoil_reply -W "awaiting_approval queued running unknown
			completed failed cancelled"
		;;
	esac
}

_counterfoil() {
	local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]}
	local program=${COMP_WORDS[0]/#\~/$HOME} words=() word help commands options option

	COMPREPLY=()
	_counterfoil_describe
	for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
		if [[ $word && $word != help ]] && grep -qxF -- "$word" <<<"$commands"; then
			words+=("$word")
			_counterfoil_describe
		fi
	done
	while read -r option; do
		[[ $option == "$previous "* ]] && _counterfoil_value "$option" && return
	done <<<"$options"

	if [[ ${COMP_WORDS[1]} == help && $COMP_CWORD -gt 1 ]]; then
		_counterfoil_reply -W "$commands" -X help
	elif [[ ${#words[@]} == 0 ]]; then
		_counterfoil_reply -W "$commands --version --help"
	elif [[ $current != -* ]]; then
		[[ ${words[*]} == call ]] && commands+=" POST PUT PATCH DELETE"
		_counterfoil_reply -W "$commands"
		if [[ (! $commands || ${words[*]} == drill) &&
			${help%%$'\n'*} =~ FILE|DIR|SCENARIO|DOCUMENT ]]; then
			_counterfoil_paths -f
		fi
	fi
	if [[ ${#COMPREPLY[@]} == 0 && ${COMP_WORDS[1]} != help ]]; then
		_counterfoil_reply -W "--help $(grep -oE '^--[a-z-]+' <<<"$options")"
	fi
}

complete -F _counterfoil counterfoil
