import type { Message } from '../../../protocol/schema/table.ts';

type ByName<Module> = { readonly [Name in keyof Module & string as Capitalize<Name>]: Module[Name] };

/** Keys the schemas that a module exports by their Kafka names. The export `topicRecord` is named `TopicRecord`. */
export function schemasByName<Module extends Record<string, Message>>(module: Module): ByName<Module> {
  return Object.fromEntries(Object.values(module).map((schema) => [schema.name, schema])) as ByName<Module>;
}
