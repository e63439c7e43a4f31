package dev.samsa.junit;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;

/** Records and group offsets that are written atomically. Nothing is sent before {@link #commit} or {@link #abort}. */
public final class Transaction {
  private final SamsaProcess process;
  private final List<Object> records = new ArrayList<>();
  private final List<Object> offsets = new ArrayList<>();

  Transaction(SamsaProcess process) {
    this.process = process;
  }

  /** Adds a record. */
  public Transaction send(Message message) {
    var record = new LinkedHashMap<>(message.fields);
    record.put("topic", message.topic);
    records.add(record);
    return this;
  }

  /** Adds the offset of the next record that a group reads. */
  public Transaction sendOffset(String group, String topic, int partition, long offset) {
    offsets.add(Json.object("group", group, "topic", topic, "partition", partition, "offset", offset));
    return this;
  }

  /** Writes everything and commits. */
  public List<SamsaBroker.Produced> commit() {
    return end(false);
  }

  /** Writes everything and aborts, so that only {@code read_uncommitted} consumers see the records. */
  public List<SamsaBroker.Produced> abort() {
    return end(true);
  }

  private List<SamsaBroker.Produced> end(boolean abort) {
    return process.post("/transactions", "records", records, "offsets", offsets, "abort", abort)
        .list("records", SamsaBroker.Produced::of);
  }
}
