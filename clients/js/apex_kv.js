const { ApexClient } = require('./src/client.js');
const {
  ApexError,
  NotAppliedError,
  ResultLostError,
  UnknownOutcomeError,
} = require('./src/errors.js');
const { Script } = require('./src/script.js');

module.exports = {
  ApexClient,
  ApexError,
  NotAppliedError,
  ResultLostError,
  Script,
  UnknownOutcomeError,
};
