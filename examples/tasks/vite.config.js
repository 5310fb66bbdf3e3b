export default { test: { globalSetup: 'test/setup.js' } };
