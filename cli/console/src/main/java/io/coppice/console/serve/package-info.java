/** Commands that serve a log: broker, schema registry and page. They run until they are stopped. */
package io.coppice.console.serve;
