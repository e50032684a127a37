'use strict';
module.exports = require('./load.cjs')('../dist/testing/index.js');
