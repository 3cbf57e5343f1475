const { ApexClient } = require('./src/client.js');
const {
  ApexError,
  NotAppliedError,
  ResultLostError,
  UnknownOutcomeError,
} = require('./src/errors.js');

module.exports = { ApexClient, ApexError, NotAppliedError, ResultLostError, UnknownOutcomeError };
