// The start-up hook of `counterfoil run` for Node.js. src/proxy/process/hooks.h describes what it reads.
'use strict';
