package dev.samsa.junit;

/**
 * A likely mistake in an application. Fields that do not apply are null, or -1 for numbers.
 *
 * @param code a stable name, such as {@code poison-pill}
 * @param status {@code warning}, or {@code note} for behaviour that can be intentional
 * @param text the evidence
 * @param advice the fix, in the config names of the client's library
 */
public record Finding(String code, String status, String text, String advice, String clientId, String library,
    String groupId, String transactionalId, String topic, int partition, long offset) {
  static Finding of(Json json) {
    return new Finding(json.string("code"), json.string("status"), json.string("text"), json.string("advice"),
        json.string("clientId"), json.string("library"), json.string("groupId"), json.string("transactionalId"),
        json.string("topic"), json.integer("partition"), json.number("offset"));
  }

  @Override
  public String toString() {
    return status + " (" + code + "): " + text + " " + advice;
  }
}
