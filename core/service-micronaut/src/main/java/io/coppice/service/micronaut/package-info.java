/**
 * Runs the operator's services as Micronaut applications. It is a module of its own, so that agents
 * and keepers need no Micronaut.
 */
package io.coppice.service.micronaut;
