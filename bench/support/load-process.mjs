/**
 * Runs a load generator in a child process. The parent signals when to start, measure, report and stop. `make(options)`
 * prepares the load and returns `{ go, reset, report, stop }`.
 */
export function serveLoad(make) {
  let load;
  let countedFrom;
  let cpuBefore;
  const steps = {
    async prepare(options) {
      load = await make(options);
    },
    go: () => load.go(),
    measure() {
      load.reset();
      countedFrom = performance.now();
      cpuBefore = process.cpuUsage();
    },
    report() {
      const { user, system } = process.cpuUsage(cpuBefore);
      const seconds = (performance.now() - countedFrom) / 1000;
      return { ...load.report(), seconds, cpuSeconds: (user + system) / 1e6 };
    },
    stop: () => load.stop(),
  };
  // Exit if the parent process is killed.
  process.on('disconnect', () => process.exit());
  process.on('message', async ({ step, options }) => {
    try {
      process.send({ step, result: await steps[step](options) });
      if (step === 'stop') process.disconnect();
    } catch (error) {
      process.send({ step, error: String(error?.stack ?? error) });
    }
  });
  process.on('uncaughtException', (error) => {
    process.send({ step: 'crash', error: String(error.stack) }, () => process.exit(1));
  });
}
