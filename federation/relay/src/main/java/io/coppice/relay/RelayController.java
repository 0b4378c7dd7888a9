package io.coppice.relay;

import io.micronaut.context.annotation.Requires;
import io.micronaut.core.bind.annotation.Bindable;
import io.micronaut.http.HttpRequest;
import io.micronaut.http.HttpResponse;
import io.micronaut.http.MediaType;
import io.micronaut.http.annotation.Body;
import io.micronaut.http.annotation.Consumes;
import io.micronaut.http.annotation.Controller;
import io.micronaut.http.annotation.Get;
import io.micronaut.http.annotation.Post;
import io.micronaut.http.annotation.Put;
import io.micronaut.scheduling.TaskExecutors;
import io.micronaut.scheduling.annotation.ExecuteOn;

/** Passes each request to the relay, on a virtual thread. */
@Controller(value = "/{+path}", produces = MediaType.APPLICATION_OCTET_STREAM)
@Consumes(MediaType.ALL)
@ExecuteOn(TaskExecutors.BLOCKING)
@Requires(beans = RelayServer.class)
class RelayController {

  private final RelayServer relay;

  RelayController(RelayServer relay) {
    this.relay = relay;
  }

  @Get
  HttpResponse<byte[]> get(HttpRequest<?> request) {
    return post(request, new byte[0]);
  }

  @Put
  HttpResponse<byte[]> put(HttpRequest<?> request, @Body @Bindable(defaultValue = "") byte[] body) {
    return post(request, body);
  }

  @Post
  HttpResponse<byte[]> post(
      HttpRequest<?> request, @Body @Bindable(defaultValue = "") byte[] body) {
    return relay.handle(Request.of(request, body));
  }
}
