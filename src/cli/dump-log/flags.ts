/** The flags of `samsa dump-log`, as parsed by commander. */
export interface DumpLogFlags {
  readonly files?: string;
  readonly printDataLog?: boolean;
  readonly deepIteration?: boolean;
  readonly skipRecordMetadata?: boolean;
  readonly maxBytes?: string;
  readonly maxMessageSize?: string;
  readonly indexSanityCheck?: boolean;
  readonly verifyIndexOnly?: boolean;
  readonly keyDecoderClass?: string;
  readonly valueDecoderClass?: string;
  readonly offsetsDecoder?: boolean;
  readonly transactionLogDecoder?: boolean;
  readonly clusterMetadataDecoder?: boolean;
  readonly remoteLogMetadataDecoder?: boolean;
  readonly shareGroupStateDecoder?: boolean;
  /** False with `--no-verdict`. */
  readonly verdict?: boolean;
}
