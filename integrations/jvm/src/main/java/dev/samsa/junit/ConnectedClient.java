package dev.samsa.junit;

import java.util.List;

/**
 * The connections that share a client ID, library, principal and host.
 *
 * @param library the name and version, or null if the client does not identify itself
 * @param connections 0 for a client that has disconnected within the last minute
 * @param errors Kafka's names of the latest errors that it received, newest first
 */
public record ConnectedClient(String clientId, String library, String principal, String host, int connections,
    List<String> produces, List<String> consumes, List<String> groups, List<String> errors) {
  static ConnectedClient of(Json json) {
    return new ConnectedClient(json.string("clientId"), json.string("library"), json.string("principal"),
        json.string("host"), json.integer("connections"), json.strings("produces"), json.strings("consumes"),
        json.strings("groups"), json.list("errors", each -> each.string("error")));
  }
}
