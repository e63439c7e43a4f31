/** Copies schemas so that the ledger lists the copies, and nothing else, even if the copy fails (ADR 0132). */
import type { SchemaRecord } from '../../client/schemas-topic.ts';
import { type SchemaScope, type SchemaSelection, selectSchemas } from '../copy/schema-selection.ts';

export interface SchemaSyncPorts {
  readonly readSource: () => Promise<readonly SchemaRecord[]>;
  /** Like `addSchemas`. */
  readonly add: (
    select: (local: readonly SchemaRecord[]) => Promise<readonly SchemaRecord[]>,
    beforeAppend?: () => Promise<void>,
  ) => Promise<unknown>;
  /** Replaces the identities for which `isCopy` is true. */
  readonly setCopies: (identities: readonly string[]) => Promise<void>;
  readonly run: <T>(steps: Generator<undefined, T>) => Promise<T>;
}

/** If the copy fails, this still tries to reserve the source's IDs before it rejects. */
export async function syncSchemas(
  { readSource, add, setCopies, run }: SchemaSyncPorts,
  scope: SchemaScope,
): Promise<SchemaSelection> {
  let source: readonly SchemaRecord[] = [];
  let selection: SchemaSelection | undefined;
  try {
    source = await readSource();
    await add(
      async (local) => {
        selection = await run(selectSchemas(source, local, scope));
        return selection.records;
      },
      () => setCopies([...selection!.copies, ...selection!.released]),
    );
  } catch (failure) {
    // Free its records, which can be as large as the source's.
    selection = undefined;
    // An entry without its record would let the source delete an equal one that is registered here later.
    await add(async (local) => {
      await setCopies((await run(selectSchemas([], local, scope))).copies);
      return (await run(selectSchemas(source, local, { ...scope, reservesOnly: true }))).records;
    }).catch(() => {
      // The first failure is the one to report, and the next sync tries again.
    });
    throw failure;
  }
  await setCopies(selection!.copies);
  return selection!;
}
