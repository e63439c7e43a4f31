/**
 * Until the first release, the docs build everything from a clone, and no file knows the repository's owner. These
 * edits replace the build steps with install commands. Delete this file and its tests once all registries are in use.
 */

/** The sentence that says that Samsa is not published. */
export const UNPUBLISHED = /(?<=^|\. )[^.\n]*not published yet.*?[.:](?=\s)/m;
const INSTALL_SECTION = /(?<=^## Install\n\n).*?(?=\n\n## )/ms;
const GLOBAL_FROM_CLONE = /`npm run build` and `npm install --global \.`( in a clone)?/;
const GLOBAL = '`npm install --global samsa-kafka`';
const START = 'npx samsa-kafka';

/** @param {string[]} lines */
const shell = (...lines) => ['```sh', ...lines, '```'].join('\n');

/** @typedef {[path: string, pattern: RegExp, replacement: string]} Edit */

/** @param {string} repository */
function namesOf(repository) {
  const [account = '', name] = repository.split('/');
  const owner = account.toLowerCase();
  // Maven Central grants this namespace to a GitHub account, whereas `dev.samsa` needs the domain samsa.dev.
  const group = `io.github.${owner}`;
  return { url: `https://github.com/${repository}`, owner, name, group, image: `ghcr.io/${owner}/samsa` };
}

/**
 * Replaces the names of the locally built image and jar in a guide or an example.
 * @param {string} text
 * @param {string} repository
 */
export function withPublishedNames(text, repository) {
  const { image, group } = namesOf(repository);
  return text
    .replace(/(?<=<groupId>)dev\.samsa|dev\.samsa(?=:samsa-junit)/g, group)
    .replace(/(?<=image: |`image:` to `)samsa(?=[\s`])/g, image)
    .replace(/^(docker run (?:(?!ghcr\.io).)*?(?<!--name) )samsa(?=\s)/gm, `$1${image}`)
    .replace(/(?<=(?:DockerImageName\.parse\(|KafkaContainer\(|kafka\.Run\(.*)["'])samsa/g, image);
}

/**
 * @param {string} repository
 * @returns {Edit[]}
 */
export function firstReleaseEdits(repository) {
  const { url, owner, name, image } = namesOf(repository);
  const chart = `oci://ghcr.io/${owner}/charts/samsa`;
  const site = `https://${owner}.github.io/${name}/`;
  return [
    ['deploy/chart/values.yaml', /(?<=repository: )samsa$/m, image],
    ['deploy/chart/alerts.yaml', /(?<=runbook_url: )docs\//g, `${url}/blob/main/docs/`],
    ['SECURITY.md', /OWNER\/samsa/, repository],
    [
      'integrations/python/pyproject.toml',
      /^(?=keywords)/m,
      `urls = { Documentation = "${site}", Source = "${url}" }\n`,
    ],
    [
      'README.md',
      /^The packages are not published.*?^```$/ms,
      `With Node 26.14 or later, run:

${shell(`${START}   # a broker on localhost:9092, with a web console on http://localhost:8082`)}

Then read the [documentation](${site}). In a clone, \`npm start\` runs the broker and \`npm test\` runs its tests.`,
    ],
    [
      'README.md',
      /Save it in the clone, and run it/,
      'Add Samsa to your own project with `npm install --save-dev samsa-kafka`, and run the test',
    ],
    ['README.md', /^(?=npm run demo:console$)/m, `git clone --depth 1 ${url}\ncd ${name}\n`],
    ['README.md', /(?<=While )`npm start`/, 'the broker'],
    ['docs/getting-started/quick-start.md', /In a clone of the repository/, 'In a new directory'],
    ['docs/getting-started/quick-start.md', /npm start(?: --(?= ))?/g, START],
    ['docs/getting-started/quick-start.md', /, also in the clone/, ''],
    [
      'docs/getting-started/quick-start.md',
      /Save this kafkajs example in the clone/,
      'Run `npm install kafkajs`, and save this example',
    ],
    ['docs/getting-started/quick-start.md', GLOBAL_FROM_CLONE, GLOBAL],
    ['docs/index.md', /^Samsa is not published yet.*/m, 'With Node 26.14 or later, add Samsa to your project:'],
    ['docs/index.md', /(?<=^ {2}command: ).*(\n {4}.*)+/m, START],
    ['docs/index.md', /^npm pack .*\n.*/m, 'npm install --save-dev samsa-kafka'],
    ['docs/getting-started/installing.md', GLOBAL_FROM_CLONE, GLOBAL],
    ['docs/getting-started/installing.md', /REPOSITORY_URL/, `${url}.git`],
    ['integrations/python/README.md', GLOBAL_FROM_CLONE, GLOBAL],
    ['docs/guides/operating/docker.md', /\[Build the image\]\S+ then run/, 'Run'],
    ['docs/getting-started/coming-from/testcontainers.md', / First \[build the image\]\S+/, ''],
    [
      'docs/getting-started/coming-from/testcontainers.md',
      /Give the same image\s+a name .*/,
      'The same image\nis also published under a name that they accept:',
    ],
    [
      'docs/getting-started/installing.md',
      UNPUBLISHED,
      `| To get | Install |
| --- | --- |
| The \`samsa\` command | \`npm install --global samsa-kafka\`, or [download an executable](${url}/releases/latest) |
| A broker in Node tests | \`npm install --save-dev samsa-kafka\` |
| A broker in Python tests | See [Test in Python](quick-start-python.md#install) |
| A broker in JUnit tests | See [Test in Java](quick-start-java.md#install) |
| The image | \`docker pull ${image}\` |
| The Helm chart | \`helm install samsa ${chart}\` |

You can also start from the source.`,
    ],
    [
      'docs/getting-started/quick-start-node.md',
      INSTALL_SECTION,
      `Create a project outside any other, because Vitest also looks for its config in parent directories:

${shell(
  'mkdir hello-samsa',
  'cd hello-samsa',
  'npm init -y',
  'npm install kafkajs',
  'npm install --save-dev vitest samsa-kafka',
)}`,
    ],
    ['docs/getting-started/quick-start-docker.md', /^.*\n\n```sh\ndocker build .*/m, '```sh'],
    [
      'docs/getting-started/quick-start-docker.md',
      /:\n\n```sh\ndocker compose -f \S+/,
      '. Save it as `compose.yaml`, and run:\n\n```sh\ndocker compose',
    ],
    ['deploy/kubernetes.yaml', /^# +docker build .*\n/m, ''],
    ['docs/guides/operating/kubernetes.md', /^docker build .*\n| --set image\.repository=REGISTRY\/samsa/gm, ''],
    ['docs/guides/operating/kubernetes.md', /\. Build the image and install the chart from a \[clone.*/, ':'],
    ['docs/guides/operating/kubernetes.md', /(?<=^helm install samsa )deploy\/chart/gm, chart],
    [
      'docs/guides/operating/kubernetes.md',
      /(?<=^helm upgrade samsa )deploy\/chart/gm,
      `${chart} --version INSTALLED_VERSION`,
    ],
    ['docs/guides/testing/recipes.md', /PATH\/samsa-kafka-\S+\.tgz/g, 'samsa-kafka'],
    ['docs/guides/testing/recipes.md', /\[Build\](\S+) the image or package/, '[Install]$1 the package'],
    ['docs/guides/testing/recipes.md', / Push the image to a registry[^.]*\./, ''],
    ['docs/recipes/github-actions.yaml', /# Where you have pushed.*\n.*/, `image: ${image}:latest`],
  ];
}

/**
 * PyPI and Maven Central may be added in any release. Until then, their quick starts build from a clone, because
 * the name on PyPI could belong to someone else.
 * @param {string} repository
 * @param {{ pypi?: boolean, maven?: boolean }} registries
 * @returns {Edit[]}
 */
export function optionalRegistryEdits(repository, { pypi, maven }) {
  const { url, name } = namesOf(repository);
  const python = `You need Python 3.15 or later. In a new directory, run:

${shell('python3 -m venv .venv', 'source .venv/bin/activate', 'pip install samsa-kafka pytest confluent-kafka')}`;
  const java = `You need Java 25 or later and Maven 3.10 or later. The extension downloads the broker on first use. To get the example, run:

${shell(`git clone --depth 1 ${url}`, `cd ${name}`)}`;
  /** @type {Edit[]} */
  const edits = [];
  if (pypi) {
    edits.push(
      ['docs/getting-started/quick-start-python.md', INSTALL_SECTION, python],
      ['integrations/python/README.md', /^To install it, .*/m, 'To install it, run `pip install samsa-kafka`.'],
    );
  }
  if (maven) {
    edits.push(
      ['docs/getting-started/quick-start-java.md', INSTALL_SECTION, java],
      ['docs/getting-started/quick-start-java.md', /(?<=mavenCentral\(\))(\s+mavenLocal\(\))?/, ''],
    );
  }
  return edits;
}
