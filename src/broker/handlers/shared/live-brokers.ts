import type { MetadataImage } from '../../metadata/image/image.ts';

/** A broker and its advertised address on one listener. */
export interface LiveBroker {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
}

/** All unfenced brokers, with their address on the given listener. */
export function liveBrokers({ brokers }: MetadataImage, listenerName: string): LiveBroker[] {
  const live: LiveBroker[] = [];
  for (const { id, rack, fenced, endpoints } of brokers.values()) {
    const endpoint = endpoints.find(({ name }) => name === listenerName);
    if (!fenced && endpoint !== undefined) live.push({ nodeId: id, host: endpoint.host, port: endpoint.port, rack });
  }
  return live;
}
