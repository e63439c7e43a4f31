/**
 * Until the first release, the docs build everything from a clone, and no file knows the repository's owner. These
 * edits replace the build steps with install commands. Delete this file and its test after that release.
 */

/** The sentence that says that Samsa is not published. */
export const UNPUBLISHED = /(?<=^|\. )[^.\n]*not published yet.*?[.:](?=\s)/m;
const INSTALL_SECTION = /(?<=^## Install\n\n).*?(?=\n\n## )/ms;
const START = 'npx samsa-kafka';

/** @param {string[]} lines */
const shell = (...lines) => ['```sh', ...lines, '```'].join('\n');

/** @typedef {[path: string, pattern: RegExp, replacement: string]} Edit */

/**
 * @param {string} repository
 * @returns {Edit[]}
 */
export function firstReleaseEdits(repository) {
  const url = `https://github.com/${repository}`;
  const [account = '', name] = repository.split('/');
  const owner = account.toLowerCase();
  const image = `ghcr.io/${owner}/samsa`;
  const chart = `oci://ghcr.io/${owner}/charts/samsa`;
  const site = `https://${owner}.github.io/${name}/`;
  const pull = [`docker pull ${image}`, `docker tag ${image} samsa`];
  const withGroupId = [
    ...['integrations/jvm/pom.xml', 'integrations/jvm/README.md'],
    ...['docs/quick-start-java.md', 'docs/recipes/spring-boot/pom.xml'],
  ];
  return [
    ['deploy/chart/values.yaml', /(?<=repository: )samsa$/m, image],
    ['deploy/chart/alerts.yaml', /(?<=runbook_url: )docs\//g, `${url}/blob/main/docs/`],
    // Maven Central grants this namespace to a GitHub account, whereas `dev.samsa` needs the domain samsa.dev.
    ...withGroupId.map(/** @returns {Edit} */ (path) => [path, /(?<=<groupId>)dev\.samsa/g, `io.github.${owner}`]),
    ['SECURITY.md', /OWNER\/samsa/, repository],
    [
      'integrations/python/pyproject.toml',
      /^(?=keywords)/m,
      `urls = { Documentation = "${site}", Source = "${url}" }\n`,
    ],
    [
      'README.md',
      /^The packages are not published.*?^```$/ms,
      `With Node 20.19 or later, run:

${shell(`${START}   # a broker on localhost:9092, with a web console on http://localhost:8082`)}

Then read the [documentation](${site}). In a clone, \`npm start\` runs the broker and \`npm test\` runs its tests.`,
    ],
    [
      'README.md',
      /Save it in the clone, and run it/,
      'Add Samsa with `npm install --save-dev samsa-kafka`, and run the test',
    ],
    ['README.md', /(?<=While )`npm start`/, 'the broker'],
    ['docs/quick-start.md', /In a clone of the repository/, 'In a new directory'],
    ['docs/quick-start.md', /npm start(?: --(?= ))?/g, START],
    ['docs/quick-start.md', /, also in the clone/, ''],
    [
      'docs/quick-start.md',
      /Save this kafkajs example in the clone/,
      'Run `npm install kafkajs`, and save this example',
    ],
    ['docs/quick-start.md', /(?<=npm install --global )\./, 'samsa-kafka'],
    ['docs/testcontainers.md', /build(?= the image)/, 'pull'],
    [
      'docs/installing.md',
      UNPUBLISHED,
      `| To get | Install |
| --- | --- |
| The \`samsa\` command | \`npm install --global samsa-kafka\`, or [download an executable](${url}/releases/latest) |
| A broker in Node tests | \`npm install --save-dev samsa-kafka\` |
| A broker in Python tests | \`pip install samsa-kafka\` |
| A broker in JUnit tests | \`io.github.${owner}:samsa-junit\` from Maven Central |
| The image | \`${pull.join(' && ')}\` |
| The Helm chart | \`helm install samsa ${chart}\` |

You can also start from the source.`,
    ],
    [
      'docs/quick-start-node.md',
      INSTALL_SECTION,
      shell(
        'mkdir hello-samsa',
        'cd hello-samsa',
        'npm init -y',
        'npm install kafkajs',
        'npm install --save-dev vitest samsa-kafka',
      ),
    ],
    [
      'docs/quick-start-python.md',
      INSTALL_SECTION,
      `You need Python 3.10 or later. In a new directory, run:

${shell('python3 -m venv .venv', 'source .venv/bin/activate', 'pip install samsa-kafka pytest confluent-kafka')}`,
    ],
    [
      'docs/quick-start-java.md',
      INSTALL_SECTION,
      `You need Java 17 or later and Maven. The extension downloads the broker on first use. To get the example, run:

${shell(`git clone --depth 1 ${url}`, `cd ${name}`)}`,
    ],
    [
      'docs/quick-start-docker.md',
      /^.*\n\n```sh\ndocker build .*/m,
      `Pull the image, give it the short name that these guides use, and run it:\n\n\`\`\`sh\n${pull.join('\n')}`,
    ],
    ['docs/kubernetes.md', /^docker build .*\n| --set image\.repository=REGISTRY\/samsa/gm, ''],
    ['docs/kubernetes.md', /\. From a \[clone\].*/, ':'],
    ['docs/kubernetes.md', /(?<=^helm install samsa )deploy\/chart/gm, chart],
    ['docs/kubernetes.md', /(?<=^helm upgrade samsa )deploy\/chart/gm, `${chart} --version INSTALLED_VERSION`],
    ['docs/recipes.md', /PATH\/samsa-kafka-\S+\.tgz/g, 'samsa-kafka'],
    ['docs/recipes/github-actions.yaml', /# Where you have pushed.*\n.*/, `image: ${image}:latest`],
  ];
}
