import { createInterface } from 'node:readline';

/** Runs a command for each line of stdin, responds with `ok RESULT` or `error TYPE MESSAGE`, and ends the process after the last. */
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
