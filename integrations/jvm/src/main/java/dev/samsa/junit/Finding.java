package dev.samsa.junit;

import static java.util.stream.Collectors.joining;

import java.util.List;

/**
 * A likely mistake in an application. Fields that do not apply are null, or -1 for numbers.
 *
 * @param code a stable name, such as {@code poison-pill}
 * @param status {@code warning}, or {@code note} for behaviour that can be intentional
 * @param text the evidence
 * @param advice the fix, in the config names of the client's library
 * @param commands the commands that go with the advice
 * @param action a fix that a program can apply
 */
public record Finding(String code, String status, String text, String advice, List<Command> commands, Action action,
    String clientId, String library, String groupId, String transactionalId, String topic, int partition, long offset) {
  /**
   * A shell command that helps to confirm or fix a finding.
   *
   * @param description what the command is for, and when to run it
   * @param command the command line. A word in capitals, such as {@code VALUE}, is a placeholder
   */
  public record Command(String description, String command) {
    static Command of(Json json) {
      return new Command(json.string("description"), json.string("command"));
    }
  }

  /**
   * Moves a group past a record that it has repeatedly failed on.
   *
   * @param type {@code skip-record}
   * @param offset the offset of the record to skip
   */
  public record Action(String type, String groupId, String topic, int partition, long offset) {
    static Action of(Json json) {
      if (json.value() == null) return null;
      return new Action(json.string("type"), json.string("groupId"), json.string("topic"), json.integer("partition"),
          json.number("offset"));
    }
  }

  static Finding of(Json json) {
    return new Finding(json.string("code"), json.string("status"), json.string("text"), json.string("advice"),
        json.list("commands", Command::of), Action.of(json.get("action")), json.string("clientId"),
        json.string("library"), json.string("groupId"), json.string("transactionalId"), json.string("topic"),
        json.integer("partition"), json.number("offset"));
  }

  @Override
  public String toString() {
    var lines = commands.stream().map(each -> "\n  " + each.description() + ": " + each.command()).collect(joining());
    return status + " (" + code + "): " + text + " " + advice + lines;
  }
}
