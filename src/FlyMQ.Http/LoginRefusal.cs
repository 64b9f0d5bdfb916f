using FlyMQ.Security.Users;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Http;

/// <summary>The answer to a login that has failed.</summary>
public static class LoginRefusal
{
    /// <param name="challenge">The way to log in, for the header WWW-Authenticate.</param>
    public static HttpProblem Of(PasswordAnswer login, HttpResponse response, string challenge)
    {
        if (login.Wait > TimeSpan.Zero)
        {
            return new HttpProblem(
                StatusCodes.Status429TooManyRequests,
                "Too many failed logins. Passwords are not checked for a while."
            )
            {
                RetryAfter = login.Wait,
            };
        }

        response.Headers.WWWAuthenticate = challenge;
        return new HttpProblem(StatusCodes.Status401Unauthorized, "Wrong user name or password.");
    }
}
