/**
 * What the sticky task assignor of Apache Kafka makes of generated streams groups that change step by step, a JSON line for each step:
 * {"standbys", "subtopologies": [[id, partitions, isStateful]], "members": [[id, process, active, standby, offsets]], "sticky": [[active,
 * standby]]}. Tasks are [[subtopology, partition, …]], offsets [[subtopology, partition, offset]], a subtopology being its index. The members
 * are in the order in which Java's maps return them, so that Kafka's choices do not depend on hashes. Where no order is that of the maps, the
 * step is left out.
 * The assignor must have KAFKA-21060 and KAFKA-21167, which 4.4.0 lacks: compile it from commit 2af3d9adac1 into `fixed/`, with maps
 * that are sized as in 4.4.0. `java -cp 'fixed:libs/*' TaskAssignors.java OUT.jsonl.gz`
 */
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.util.*;
import java.util.zip.GZIPOutputStream;
import org.apache.kafka.coordinator.group.api.streams.assignor.*;
import org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor;

public class TaskAssignors {
  static final ObjectMapper JSON = new ObjectMapper();

  record Subtopology(String id, int partitions, boolean isStateful) {}

  record Member(String processId, Map<String, Set<Integer>> activeTasks, Map<String, Set<Integer>> standbyTasks, Map<String, Map<Integer, Long>> taskOffsets)
      implements MemberAssignmentMetadata, MemberAssignmentState {
    public Optional<String> instanceId() { return Optional.empty(); }
    public Optional<String> rackId() { return Optional.empty(); }
    public Map<String, String> clientTags() { return Map.of("zone", processId.substring(0, 1)); }
    public Map<String, Set<Integer>> warmupTasks() { return Map.of(); }
    public Map<String, Map<Integer, Long>> taskEndOffsets() { return Map.of(); }
  }

  final Random random;
  final List<Subtopology> subtopologies = new ArrayList<>();
  Map<String, Member> members = new LinkedHashMap<>();
  int standbys;
  int nextMember = 0;

  TaskAssignors(long seed) { random = new Random(seed); }

  int between(int least, int most) { return least + random.nextInt(most - least + 1); }

  void addMembers(int processes) {
    for (; processes > 0; processes--) {
      int threads = between(1, 4);
      Map<String, Member> before = members;
      do {
        members = new LinkedHashMap<>(before);
        String process = (char) ('a' + random.nextInt(26)) + "-" + random.nextInt(1000);
        for (int i = 0; i < threads; i++) members.put(process + "/" + nextMember++, new Member(process, Map.of(), Map.of(), Map.of()));
        sortMembers();
      } while (!sortMembers() && random.nextInt(100) > 0);
    }
  }

  /** Processes and their members in the order of the maps that Kafka's assignor makes. Returns whether that is the order already. */
  boolean sortMembers() {
    Map<String, Map<String, Integer>> processes = new HashMap<>(members.size());
    members.forEach((id, member) -> processes.computeIfAbsent(member.processId, k -> new HashMap<>()).put(id, 0));
    Map<String, Member> sorted = new LinkedHashMap<>();
    processes.values().forEach(ids -> ids.keySet().forEach(id -> sorted.put(id, members.get(id))));
    boolean isSorted = List.copyOf(sorted.keySet()).equals(List.copyOf(members.keySet()));
    members = sorted;
    return isSorted;
  }

  int indexOf(String subtopology) {
    for (int i = 0; i < subtopologies.size(); i++) if (subtopologies.get(i).id.equals(subtopology)) return i;
    throw new IllegalStateException();
  }

  List<List<Integer>> compact(Map<String, Set<Integer>> tasks) {
    List<List<Integer>> all = new ArrayList<>();
    new TreeMap<>(tasks).forEach((subtopology, partitions) -> {
      if (partitions.isEmpty()) return;
      List<Integer> one = new ArrayList<>(List.of(indexOf(subtopology)));
      one.addAll(new TreeSet<>(partitions));
      all.add(one);
    });
    return all;
  }

  List<List<Long>> compactOffsets(Map<String, Map<Integer, Long>> offsets) {
    List<List<Long>> all = new ArrayList<>();
    offsets.forEach((subtopology, byPartition) -> byPartition.forEach((p, offset) -> all.add(List.of((long) indexOf(subtopology), (long) p, offset))));
    return all;
  }

  static Map<String, Set<Integer>> inOrder(Map<String, Set<Integer>> tasks) {
    Map<String, Set<Integer>> ordered = new TreeMap<>();
    tasks.forEach((subtopology, partitions) -> ordered.put(subtopology, new TreeSet<>(partitions)));
    return ordered;
  }

  /** State that members report: of tasks that they have, and of some that they had. */
  Map<String, Map<Integer, Long>> someOffsets() {
    Map<String, Map<Integer, Long>> offsets = new TreeMap<>();
    if (random.nextInt(3) > 0) return offsets;
    for (Subtopology s : subtopologies) for (int p = 0; p < s.partitions; p++) {
      if (s.isStateful && random.nextInt(4) == 0) offsets.computeIfAbsent(s.id, k -> new TreeMap<>()).put(p, (long) random.nextInt(3) * 100);
    }
    return offsets;
  }

  void run(PrintWriter out, int most) throws Exception {
    for (int n = between(1, 4); n > 0; n--) subtopologies.add(new Subtopology("" + subtopologies.size(), between(1, most * 2), random.nextInt(3) > 0));
    standbys = random.nextInt(3);
    addMembers(between(1, most));
    TopologyDescriber topology = new TopologyDescriber() {
      public List<String> subtopologies() { return subtopologies.stream().map(Subtopology::id).toList(); }
      public int maxNumInputPartitions(String id) { return subtopologies.get(indexOf(id)).partitions; }
      public boolean isStateful(String id) { return subtopologies.get(indexOf(id)).isStateful; }
    };
    GroupSpec group = new GroupSpec() {
      public Collection<String> memberIds() { return members.keySet(); }
      public MemberAssignmentMetadata memberMetadata(String id) { return members.get(id); }
      public MemberAssignmentState memberAssignmentState(String id) { return members.get(id); }
      public AssignmentConfigs configs() {
        return new AssignmentConfigs() {
          public int numStandbyReplicas() { return standbys; }
          public List<String> rackAwareAssignmentTags() { return List.of(); }
        };
      }
    };
    for (int step = 0; step < 8; step++) {
      sortMembers();
      boolean isSorted = sortMembers();
      Map<String, Object> line = new LinkedHashMap<>();
      line.put("standbys", standbys);
      line.put("subtopologies", subtopologies.stream().map(s -> List.of(s.id, s.partitions, s.isStateful)).toList());
      line.put("members", members.entrySet().stream().map(e -> List.of(e.getKey(), e.getValue().processId, compact(e.getValue().activeTasks),
        compact(e.getValue().standbyTasks), compactOffsets(e.getValue().taskOffsets))).toList());
      GroupAssignment result = new StickyTaskAssignor().assign(group, topology);
      line.put("sticky", members.keySet().stream().map(id -> result.members().get(id)).map(m -> List.of(compact(m.activeTasks()), compact(m.standbyTasks()))).toList());
      if (isSorted) out.println(JSON.writeValueAsString(line));
      members.replaceAll((id, old) -> new Member(old.processId, inOrder(result.members().get(id).activeTasks()), inOrder(result.members().get(id).standbyTasks()), someOffsets()));
      change();
    }
  }

  void change() {
    switch (random.nextInt(6)) {
      case 0, 1 -> addMembers(between(1, 3));
      case 2, 3 -> {
        List<String> ids = new ArrayList<>(members.keySet());
        Collections.shuffle(ids, random);
        ids.stream().limit(between(0, ids.size() - 1)).toList().forEach(members::remove);
      }
      case 4 -> standbys = random.nextInt(4);
      default -> {
        int index = random.nextInt(subtopologies.size());
        Subtopology old = subtopologies.get(index);
        subtopologies.set(index, new Subtopology(old.id, old.partitions + between(1, 4), old.isStateful));
      }
    }
  }

  public static void main(String[] args) throws Exception {
    try (PrintWriter out = new PrintWriter(new OutputStreamWriter(new GZIPOutputStream(new FileOutputStream(args[0])), "UTF-8"))) {
      for (int seed = 0; seed < 45; seed++) new TaskAssignors(seed).run(out, seed % 10 == 0 ? 15 : 5);
    }
  }
}
