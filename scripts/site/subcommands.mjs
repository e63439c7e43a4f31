/**
 * The subcommands that a `--help` text lists. They are the indented names in its sections; options start with a dash.
 * @param {string} help
 */
export function subcommandsIn(help) {
  return help
    .split(/\n(?=\S)/)
    .filter((section) => /^[^\n]*:\n/.test(section) && !/^(Arguments|Examples|Environment)/.test(section))
    .flatMap((section) => [...section.matchAll(/^ {2}([a-z][a-z-]*)(?:\|\S+)?(?: [[<]| {2})/gm)])
    .flatMap(([, name]) => name ?? [])
    .filter((name) => name !== 'help');
}
