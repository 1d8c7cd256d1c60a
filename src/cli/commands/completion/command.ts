import { Argument } from 'commander';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';

// Each script passes the words up to the cursor to `evenkeel __complete` (`candidates.ts`). No space follows a
// candidate that ends in "=" or "/".

const BASH = `_evenkeel() {
  local line=\${COMP_LINE:0:COMP_POINT} words candidate
  read -ra words <<< "$line"
  [[ $line == *[[:space:]] ]] && words+=('')
  # Bash replaces only what follows the last ":" or "=".
  local word=\${words[\${#words[@]}-1]}
  local kept=\${word%"$2"}
  COMPREPLY=()
  while IFS=$'\\t' read -r candidate _; do
    case $candidate in
      :files) compopt -o default 2>/dev/null; return ;;
      :directories) compopt -o dirnames 2>/dev/null; return ;;
      *[=/]) compopt -o nospace 2>/dev/null ;;
    esac
    COMPREPLY+=("\${candidate#"$kept"}")
  done < <("$1" __complete -- "\${words[@]:1}" 2>/dev/null)
}
complete -F _evenkeel evenkeel
`;

const ZSH = `#compdef evenkeel
_evenkeel() {
  local candidate description
  local -a whole partial
  while IFS=$'\\t' read -r candidate description; do
    case $candidate in
      :files) compset -P '--*='; _files; return ;;
      :directories) compset -P '--*='; _files -/; return ;;
      *[=/]) partial+=("\${candidate//:/\\\\:}\${description:+:$description}") ;;
      *) whole+=("\${candidate//:/\\\\:}\${description:+:$description}") ;;
    esac
  done < <("\${words[1]}" __complete -- "\${(@Q)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)
  _describe evenkeel whole -- partial -S ''
}
if [[ $funcstack[1] == _evenkeel ]]; then
  _evenkeel
else
  (( $+functions[compdef] )) || { autoload -U compinit && compinit -i }
  compdef _evenkeel evenkeel
fi
`;

const FISH = `function __evenkeel
    set -l words (commandline -opc)
    set -l word (commandline -ct)
    set -l candidates ($words[1] __complete -- $words[2..] "$word" 2>/dev/null)
    switch "$candidates[1]"
        case :files
            complete -C "__evenkeel_file $word"
        case :directories
            __fish_complete_directories "$word"
        case '*'
            string join -- \\n $candidates
    end
end
complete -c evenkeel -f -a '(__evenkeel)'
`;

const SCRIPTS = { bash: BASH, zsh: ZSH, fish: FISH };

export function defineCompletion(command: CliCommand, environment: CliEnvironment): void {
  command
    .addArgument(new Argument('<shell>', 'shell that the script is for').choices(Object.keys(SCRIPTS)))
    .example(
      'completion bash > ~/.local/share/bash-completion/completions/evenkeel',
      'completion zsh > "${fpath[1]}/_evenkeel"',
      'completion fish > ~/.config/fish/completions/evenkeel.fish',
    )
    .action((shell: keyof typeof SCRIPTS) => environment.out(SCRIPTS[shell]));
}
