import dev.samsa.junit.SamsaBroker;

/** Starts a broker from a thread that then exits, prints its process ID, and waits to be killed. */
public class Hold {
  public static void main(String[] args) throws Exception {
    System.out.println("starting");
    var start = new java.util.concurrent.FutureTask<>(SamsaBroker.builder()::start);
    var thread = new Thread(start);
    thread.start();
    thread.join();
    start.get().produce("orders", "tea");
    System.out.println("broker " + ProcessHandle.current().children().findAny().orElseThrow().pid());
    System.in.read();
  }
}
