/** The console imports this file, so it must also run in a browser. */
import { shellCommand } from '../../../common/text/wording.ts';

export function plainSchemaHint(topic: string): string {
  return (
    `${topic} has binary values without a schema ID, which were searched only as bytes. If they are Protobuf or Avro, ` +
    `name their schema with: ${shellCommand`samsa schema use ${topic} FILE`}`
  );
}
