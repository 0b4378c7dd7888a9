/** Times sparse against dense inference. */
package io.coppice.console.benchmark;
