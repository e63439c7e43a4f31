/** `install.mjs NAME`: installs what a client's suite needs; prints the command that runs the client, as JSON. */
const { default: suite } = await import(`../${process.argv[2]}/suite.mjs`);
console.log(JSON.stringify(suite.install()));
