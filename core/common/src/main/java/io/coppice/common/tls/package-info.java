/** Self-signed keys for TLS. */
package io.coppice.common.tls;
