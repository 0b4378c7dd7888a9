/** The operator's side of a coalition: hosts the services, and starts, steers and archives runs. */
package io.coppice.host;
