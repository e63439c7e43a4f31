import { createInterface } from 'node:readline';

/** Runs each line of stdin as a command and prints `ok RESULT` or `error TYPE MESSAGE`. Exits at the end of input. */
export async function serveCommands(commands) {
  for await (const line of createInterface({ input: process.stdin })) {
    const [command, ...words] = line.split(' ');
    try {
      console.log(`ok ${(await commands[command](...words)) ?? ''}`);
    } catch (error) {
      console.log(`error ${error.type ?? error.name} ${error.message.replaceAll('\n', ' ')}`);
    }
  }
  process.exit(0);
}
