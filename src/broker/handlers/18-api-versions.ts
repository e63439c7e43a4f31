/**
 * ApiVersions (KIP-35): lists the APIs that this listener serves. The telemetry APIs are listed only if telemetry is
 * configured. Also supports client software names (KIP-511), feature levels (KIP-584) and the detection of misrouted
 * connections (KIP-1242).
 */
import { sameClusterId } from '../../../protocol/cluster-id.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { API_VERSIONS, type apiVersionsRequest } from '../../../protocol/schema/18-api-versions.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import type { ControllerContext } from './context.ts';
import { handler } from './handler.ts';
import type { RequestContext } from './request-context.ts';

const FIRST_FLEXIBLE_VERSION = 3;
/** Matches a valid client software name or version (KIP-511). */
const SOFTWARE = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/;
const NO_NODE = -1;

export const apiVersions = handler({
  api: API_VERSIONS,
  access: 'everybody',

  handle(request, context, broker) {
    const { clientSoftwareName, clientSoftwareVersion } = request;
    const { apiVersion, session } = context;
    if (!isValid(request, apiVersion)) return { errorCode: ErrorCode.INVALID_REQUEST };
    if (expectsAnotherNode(request, context, broker)) return { errorCode: ErrorCode.REBOOTSTRAP_REQUIRED };
    if (apiVersion >= FIRST_FLEXIBLE_VERSION) {
      session.softwareName = clientSoftwareName;
      session.softwareVersion = clientSoftwareVersion;
    }
    session.sasl?.apiVersionsSent();
    const { features, offset } = broker.image();
    return {
      errorCode: ErrorCode.NONE,
      apiKeys: broker.servedApis.filter(({ isAdvertised }) => isAdvertised?.(broker, clientSoftwareName) ?? true),
      ...(apiVersion < FIRST_FLEXIBLE_VERSION
        ? {}
        : {
            supportedFeatures: broker.supportedFeatures(apiVersion),
            finalizedFeaturesEpoch: offset,
            finalizedFeatures: [...features]
              .filter(([, level]) => level > 0)
              .map(([name, level]) => ({ name, minVersionLevel: level, maxVersionLevel: level })),
          }),
    };
  },
});

type Request = Decoded<typeof apiVersionsRequest>;

function isValid(request: Request, apiVersion: number): boolean {
  const { clientSoftwareName, clientSoftwareVersion, clusterId, nodeId } = request;
  if ((clusterId === null) !== (nodeId === NO_NODE)) return false;
  const software = [clientSoftwareName, clientSoftwareVersion];
  return apiVersion < FIRST_FLEXIBLE_VERSION || software.every((text) => SOFTWARE.test(text));
}

/**
 * Whether the client expects a different cluster or broker at this address. As in Kafka, only brokers check this, and
 * on SASL listeners only after authentication.
 */
function expectsAnotherNode(
  { clusterId, nodeId }: Request,
  { session }: RequestContext,
  broker: ControllerContext,
): boolean {
  if (clusterId === null || broker.listenerType !== 'broker' || session.sasl?.isComplete === false) return false;
  return !sameClusterId(clusterId, broker.image().clusterId) || nodeId !== broker.config.nodeId;
}
