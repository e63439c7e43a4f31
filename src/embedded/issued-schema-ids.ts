import { getOrInsert } from '../common/collections/get-or-insert.ts';
import type { SchemaIdMemory } from '../services/schema-registry/registry.ts';

/**
 * The schema IDs that a test broker has issued. They outlive a reset, because the serializers of an application that
 * stays connected have cached them.
 */
export class IssuedSchemaIds implements SchemaIdMemory {
  readonly #idsBySchema = new Map<string, number>();
  readonly #idsByContext = new Map<string, Set<number>>();

  idOf(schemaKey: string): number | undefined {
    return this.#idsBySchema.get(schemaKey);
  }

  has(context: string, id: number): boolean {
    return this.#idsByContext.get(context)?.has(id) ?? false;
  }

  add(context: string, id: number, schemaKey: string): void {
    // An import may have given this ID to a second schema. That lasts only until the next reset.
    if (this.has(context, id)) return;

    getOrInsert(this.#idsByContext, context, () => new Set()).add(id);
    if (!this.#idsBySchema.has(schemaKey)) this.#idsBySchema.set(schemaKey, id);
  }
}
