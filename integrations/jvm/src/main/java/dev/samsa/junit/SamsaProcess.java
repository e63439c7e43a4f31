package dev.samsa.junit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;

/** A {@code samsa start --test} process and its control interface (docs/guides/testing/test-mode.md). */
final class SamsaProcess {
  private static final int CONTROL_VERSION = 1;
  /** The timeout for startup, shutdown and each request, in case the process hangs. */
  private static final int TIMEOUT_SECONDS = 60;
  private static final int MAX_LOG_CHARS = 8192;

  private final Process process;
  private final Future<String> logTail;
  final Json ready;

  SamsaProcess(List<String> options) {
    var executable = Executable.find();
    // The broker exits with the JVM by itself. A shutdown hook would race with the hooks that close clients.
    var parent = "--parent-pid=" + ProcessHandle.current().pid();
    var command = new ArrayList<>(List.of(executable, "start", "--test", parent));
    command.addAll(options);
    try {
      process = new ProcessBuilder(command).start();
    } catch (IOException e) {
      throw new SamsaException(e.getMessage() + ". Set samsa.executable to the path of a samsa executable", e);
    }
    logTail = inBackground("samsa-log", this::forwardLog);
    try {
      ready = awaitReady(executable);
    } catch (RuntimeException e) {
      kill();
      throw e;
    }
  }

  private Json awaitReady(String executable) {
    try {
      var line = inBackground("samsa-start", process.inputReader(UTF_8)::readLine).get(TIMEOUT_SECONDS, SECONDS);
      if (line == null) {
        throw new SamsaException(executable + " failed to start:\n" + logTail.get(TIMEOUT_SECONDS, SECONDS));
      }
      var status = line.startsWith("{") ? Json.parse(line) : null;
      if (status != null && status.number("controlVersion") == CONTROL_VERSION) return status;
      throw new SamsaException(
          executable + " is not compatible with this jar; use the same version of both. It printed: " + line);
    } catch (ExecutionException | TimeoutException e) {
      throw new SamsaException(executable + " was not ready within " + TIMEOUT_SECONDS + " s", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new SamsaException("interrupted while starting " + executable, e);
    }
  }

  /** Copies the log to {@code System.err}, which test runners capture. Returns its tail once the process exits. */
  private String forwardLog() throws IOException {
    var tail = new StringBuilder();
    try (var log = process.errorReader(UTF_8)) {
      for (String line; (line = log.readLine()) != null; ) {
        System.err.println(line);
        tail.append(line).append('\n').delete(0, Math.max(0, tail.length() - MAX_LOG_CHARS));
      }
    }
    return tail.toString();
  }

  static <T> Future<T> inBackground(String name, Callable<T> work) {
    var task = new FutureTask<>(work);
    var thread = new Thread(task, name);
    thread.setDaemon(true);
    thread.start();
    return task;
  }

  /** Percent-encodes a name for use in a path. */
  static String encode(String name) {
    return URLEncoder.encode(name, UTF_8).replace("+", "%20");
  }

  Json get(String path) {
    return send("GET", path, null, Duration.ZERO);
  }

  void delete(String path) {
    send("DELETE", path, null, Duration.ZERO);
  }

  Json post(String path, Object... fields) {
    return send("POST", path, Json.object(fields), Duration.ZERO);
  }

  /** Calls a route that waits on the server. */
  Json await(String path, Duration timeout, Object... fields) {
    var body = Json.object(fields);
    body.put("timeoutMs", timeout.toMillis());
    return send("POST", path, body, timeout);
  }

  Json send(String method, String path, Map<String, Object> body, Duration serverWait) {
    try {
      var url = URI.create(ready.string("controlUrl") + path).toURL();
      var http = (HttpURLConnection) url.openConnection(Proxy.NO_PROXY);
      http.setRequestMethod(method);
      http.setReadTimeout((int) Math.min(Integer.MAX_VALUE, serverWait.plusSeconds(TIMEOUT_SECONDS).toMillis()));
      // The JDK silently resends a buffered POST that fails. A streamed one on its own connection is sent exactly once.
      http.setRequestProperty("Connection", "close");
      if (body != null) {
        var bytes = Json.write(body).getBytes(UTF_8);
        http.setDoOutput(true);
        http.setFixedLengthStreamingMode(bytes.length);
        try (var out = http.getOutputStream()) {
          out.write(bytes);
        }
      }
      int status = http.getResponseCode();
      try (var in = status < 400 ? http.getInputStream() : http.getErrorStream()) {
        var response = Json.parse(status == 204 ? "{}" : new String(in.readAllBytes(), UTF_8));
        if (status < 400) return response;
        throw new SamsaException(response.string("detail"), response.string("error"), null);
      }
    } catch (IOException e) {
      var reason = isAlive() ? e.toString() : "Samsa has exited with code " + process.exitValue();
      throw new SamsaException(method + " " + path + " failed: " + reason, e);
    }
  }

  boolean isAlive() {
    return process.isAlive();
  }

  void close() {
    if (!isAlive()) return;
    try {
      // Unlike a signal, this is graceful on Windows too.
      post("/shutdown");
      process.waitFor(TIMEOUT_SECONDS, SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      if (isAlive()) kill();
    }
  }

  /** Includes descendants, since the executable may be a launcher script. */
  private void kill() {
    process.descendants().forEach(ProcessHandle::destroyForcibly);
    process.destroyForcibly();
  }
}
