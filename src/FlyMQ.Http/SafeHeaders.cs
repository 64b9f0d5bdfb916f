using Microsoft.AspNetCore.Http;

namespace FlyMQ.Http;

/// <summary>
/// Answers hold names and addresses. No cache may keep them, and no browser may take them for a page or a script.
/// </summary>
public static class SafeHeaders
{
    public static void Set(HttpResponse response)
    {
        response.Headers.CacheControl = "no-store";
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers.ContentSecurityPolicy = "default-src 'none'; frame-ancestors 'none'";
        response.Headers["Referrer-Policy"] = "no-referrer";
        response.Headers["Cross-Origin-Resource-Policy"] = "same-origin";
    }
}
